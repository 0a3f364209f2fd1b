package main

import (
	"context"
	"database/sql"

	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/driver/sqlite"
	"gorm.io/gorm"

	"github.com/postrider/postrider"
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

// gormHandler stores each order that it is told about.
func gormHandler(db *gorm.DB) postrider.Handler {
	return placedOrders.HandleSQL("gorm", func(ctx context.Context, tx *sql.Tx, m postrider.Received[OrderPlaced]) error {
		session := db.WithContext(ctx) // a copy, so db does not change
		session.Statement.ConnPool = tx
		return session.Create(&Order{ID: m.Data.OrderID}).Error
	})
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
