package main

import (
	"context"

	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/driver/sqlite"
	"gorm.io/gorm"

	"github.com/postrider/postrider/outbox"
)

func withGORM(prepare bool) func(context.Context, *shop, string) error {
	return func(ctx context.Context, s *shop, id string) error {
		db, err := openGORM(s, prepare)
		if err != nil {
			return err
		}
		return db.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
			if err := tx.Create(&Order{ID: id}).Error; err != nil {
				return err
			}
			sqlTx, _ := tx.Statement.ConnPool.(outbox.SQLTx)
			return s.writer.Enqueue(ctx, sqlTx, orderCreated(id))
		})
	}
}

func openGORM(s *shop, prepare bool) (*gorm.DB, error) {
	dialector := postgres.New(postgres.Config{Conn: s.db})
	switch s.kind {
	case onMySQL:
		dialector = mysql.New(mysql.Config{Conn: s.db})
	case onSQLite:
		dialector = sqlite.New(sqlite.Config{Conn: s.db})
	}
	return gorm.Open(dialector, &gorm.Config{PrepareStmt: prepare})
}
