package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/mail"
	"os"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/examples/orders/inboxdb"
	"github.com/postrider/postrider/examples/orders/notification"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/text/clean"
)

type notificationCommand struct {
	Queue  string `help:"Name, URL or ARN of the service's queue in SQS." default:"notifications" env:"ORDERS_NOTIFICATION_QUEUE"`
	DB     string `help:"The service's own database: postgres://user@host:5432/name, mysql://user@host:3306/name or sqlite:PATH." default:"sqlite:notification.db" env:"ORDERS_NOTIFICATION_DB" placeholder:"URL"`
	Schema string `help:"Schema of the inbox in PostgreSQL." default:"postrider" env:"POSTRIDER_SCHEMA"`

	SMTP             string        `name:"smtp" help:"Mail server to send through." required:"" env:"ORDERS_SMTP" placeholder:"HOST:PORT"`
	SMTPTLS          string        `name:"smtp-tls" help:"How its connections are encrypted: none, starttls or tls." enum:"none,starttls,tls" default:"starttls" env:"ORDERS_SMTP_TLS"`
	SMTPCA           string        `name:"smtp-ca" help:"File with the certificates to trust, in PEM. Default: the system's." env:"ORDERS_SMTP_CA" type:"path" placeholder:"FILE"`
	SMTPUser         string        `name:"smtp-user" help:"User to log in as; the password is in a file, or in the variable ORDERS_SMTP_PASSWORD. Default: no login." env:"ORDERS_SMTP_USER" placeholder:"NAME"`
	SMTPPasswordFile string        `name:"smtp-password-file" help:"File with the user's password." env:"ORDERS_SMTP_PASSWORD_FILE" type:"path" placeholder:"FILE"`
	SMTPTimeout      time.Duration `name:"smtp-timeout" help:"Time limit for the connection and for each mail." default:"30s" env:"ORDERS_SMTP_TIMEOUT"`
	From             string        `help:"Sender of the mails." default:"The shop <orders@shop.example>" env:"ORDERS_MAIL_FROM"`
	CustomerDomain   string        `help:"Domain of the customers' addresses. The default receives no mail." default:"customers.example" env:"ORDERS_MAIL_DOMAIN"`

	//lint:ignore SA5008 kong takes several values of set
	consumerFlags `embed:"" envprefix:"ORDERS_NOTIFICATION_" set:"addr=127.0.0.1:3002" set:"retry=10s"`
}

func (c *notificationCommand) Run(ctx context.Context, log *slog.Logger, shared *consumeCommand) error {
	where, err := config.ParseDatabase(c.DB)
	if err != nil {
		return err
	}
	server, err := c.server()
	if err != nil {
		return usage(err)
	}
	sender, err := mail.ParseAddress(c.From)
	if err != nil {
		return usage(fmt.Errorf("--from: %w", err))
	}
	from, err := c.open(ctx, log, shared, "notification", c.Queue)
	if err != nil {
		return err
	}
	db, err := inboxdb.Open(ctx, where, inboxdb.Options{Schema: c.Schema, Connections: c.Handlers + readers})
	if err != nil {
		return err
	}
	defer db.Close()
	from.Consumer = inbox.Forgetting{Consumer: from.Consumer, Store: db, Name: notification.InboxName, Keep: remembered, Logger: log}
	s, err := notification.New(notification.Config{
		DB: db, Server: server, From: *sender, Domain: c.CustomerDomain, Logger: log,
	})
	if err != nil {
		return usage(err)
	}
	return c.run(ctx, log, reaction{
		from: from, addr: "127.0.0.1:3002", handle: s.Handle, check: db.Check,
	}, "database", where, "smtp", c.SMTP, "tls", c.SMTPTLS)
}

// passwordVariable holds the password of the mail server's user. There is no
// flag for it, because other users of the machine see flags.
const passwordVariable = "ORDERS_SMTP_PASSWORD"

// server reads the settings that are in files.
func (c *notificationCommand) server() (notification.Server, error) {
	s := notification.Server{Addr: c.SMTP, TLS: notification.TLS(c.SMTPTLS), User: c.SMTPUser, Timeout: c.SMTPTimeout}
	s.Password, s.PasswordFile = config.NewSecret(clean.Trim(os.Getenv(passwordVariable))), c.SMTPPasswordFile
	if s.PasswordFile != "" && !s.Password.IsZero() {
		return s, errors.New("the mail server's password is in a file and also in " + passwordVariable + ": give one")
	}
	if c.SMTPCA != "" {
		pem, err := clean.ReadText(c.SMTPCA)
		if err != nil {
			return s, fmt.Errorf("read the certificates for the mail server: %w", err)
		}
		s.Roots = x509.NewCertPool()
		if !s.Roots.AppendCertsFromPEM([]byte(pem)) {
			return s, fmt.Errorf("%s has no certificates in PEM", c.SMTPCA)
		}
	}
	return s, nil
}
