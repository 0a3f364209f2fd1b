package main

import (
	"context"
	"errors"
	"io"

	"github.com/postrider/postrider/internal/detour"
	"github.com/postrider/postrider/internal/prove"
	"github.com/postrider/postrider/internal/prove/link"
	"github.com/postrider/postrider/internal/prove/target"
)

// databaseDetour is for PostgreSQL what detour.Dial is for brokers.
var databaseDetour detour.Dialer

// proveRelay is `postrider relay` as a run starts it. Its connections go through the run's proxies,
// and it ends with the run.
type proveRelay struct{}

func (proveRelay) Run(p *process, ctx context.Context) error {
	if p.getenv(prove.EnvBrokerLink) == "" {
		return usage(errors.New("only postrider prove runs this command"), "use postrider relay")
	}
	databaseDetour, detour.Dial = link.Dialer(p.getenv(prove.EnvDatabaseLink)), link.Dialer(p.getenv(prove.EnvBrokerLink))
	if sink := p.getenv(prove.EnvSink); sink != "" {
		p.Stdout = target.Output(sink)
	}
	go func() {
		_, _ = io.Copy(io.Discard, p.Stdin)
		p.Exit(exitUnsettled)
	}()
	p.Signals = catchSignals()
	return new(relayCommand).Run(p, ctx)
}
