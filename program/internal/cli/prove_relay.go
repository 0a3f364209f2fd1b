package cli

import (
	"context"
	"errors"
	"io"

	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database/mysql"
	"github.com/postrider/postrider/program/internal/database/pgdb"
	"github.com/postrider/postrider/program/internal/prove"
	"github.com/postrider/postrider/program/internal/prove/link"
	"github.com/postrider/postrider/program/internal/prove/target"
)

// proveRelay is `postrider relay` as a run starts it. Its connections go through the run's proxies,
// and it ends with the run.
type proveRelay struct{}

func (proveRelay) Run(p *process, ctx context.Context) error {
	if p.getenv(prove.EnvBrokerLink) == "" {
		return advice.Usage(errors.New("only postrider prove runs this command"), "use postrider relay")
	}
	pgdb.Detour, netconn.Detour = link.Dialer(p.getenv(prove.EnvDatabaseLink)), link.Dialer(p.getenv(prove.EnvBrokerLink))
	mysql.Detour = pgdb.Detour
	if sink := p.getenv(prove.EnvSink); sink != "" {
		p.Stdout = target.Output(sink)
	}
	go func() {
		_, _ = io.Copy(io.Discard, p.Stdin)
		p.Exit(advice.ExitUnsettled)
	}()
	p.Signals = catchSignals()
	return new(relayCommand).Run(p, ctx)
}
