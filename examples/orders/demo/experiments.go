package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/examples/orders/awsproxy"
	"github.com/postrider/postrider/examples/orders/page"
)

const (
	// experimentPatience is how long an experiment waits while nothing moves.
	experimentPatience = 30 * time.Second
	// pace is the time between two orders that experiments place.
	pace = 100 * time.Millisecond
	// burst is how many orders are on their way when the relay is killed.
	burst = 60
	// brokerAway is how long the broker stays away, mailAway the mail server.
	brokerAway = 5 * time.Second
	mailAway   = 5 * time.Second
)

func (s *shop) experiments() []page.Experiment {
	list := []page.Experiment{{
		Name: "fail-message", Title: "Fail a message", Dashboard: "/dashboard/failures",
		Expect: "The broker refuses an order’s message, so it fails in the outbox. The order’s later events wait behind it, and other orders pass. " +
			"You repair this one: retry it in the dashboard.",
		Run: s.failMessage,
	}, {
		Name: "kill-relay", Title: "Kill the relay", Dashboard: "/dashboard/",
		Expect: "The relay’s process gets kill -9 while it sends. Orders still commit, and their messages wait in the database. " +
			"After three seconds another process continues from the last recorded position. It sends some messages a second time, which has no effect.",
		Run: s.killRelay,
	}, {
		Name: "broker-away", Title: "Cut off the broker", Dashboard: "/dashboard/",
		Expect: "For five seconds " + s.brokers() + " cannot be reached. Customers do not notice: orders commit. " +
			"The relay uses up no attempt. It checks now and then whether the broker is available again, and then sends the waiting messages.",
		Run: s.takeBrokerAway,
	}, {
		Name: "fail-notification", Title: "Stop the mail server",
		Expect: "For five seconds the mail server closes every connection. The other services do not notice. " +
			"Notification keeps its messages and waits. They use up no attempt, no mail is lost, and none is sent twice.",
		Run: s.failNotification,
	}, {
		Name: "deliver-twice", Title: "Deliver a message twice",
		Expect: "The broker accepts a message, but its answer is lost. So the relay sends the message again. " +
			"Every service gets it twice, but acts only once.",
		Run: s.deliverTwice,
	}, {
		Name: "poison", Title: "Poison a message",
		Expect: "The demo sends half a message, which no service can read. " + s.givesUp() + " Other orders do not wait for it.",
		Run:    s.poisonMessage,
	}}
	if s.mail == nil {
		list = slices.DeleteFunc(list, func(e page.Experiment) bool { return e.Name == "fail-notification" })
	}
	list = slices.DeleteFunc(list, func(e page.Experiment) bool {
		return e.Name == "broker-away" && !s.onAWS() && s.peers.nats == nil || // somebody else's is not ours to take away
			(e.Name == "deliver-twice" || e.Name == "fail-message") && !s.onAWS() // the proxy that does these is the emulator's
	})
	for i := range list {
		list[i].Run = s.prepared(list[i].Run)
	}
	return list
}

// prepared runs an experiment only if messages can flow. It keeps what the experiment causes out of
// the services' log: that is expected, and the page tells it.
func (s *shop) prepared(run func(context.Context, func(string)) (string, error)) func(context.Context, func(string)) (string, error) {
	return func(ctx context.Context, say func(string)) (string, error) {
		if now, err := s.readOutbox(ctx); err == nil && now.Paused {
			return "Nothing was done, because the route is paused. Resume it in the dashboard first.", nil
		}
		s.hushed.Store(true)
		defer s.hushed.Store(false)
		return run(ctx, say)
	}
}

// everybody names the services.
func (s *shop) everybody() string {
	if s.Plain {
		return s.reactions[0].name
	}
	return "all four services"
}

// givesUp says what becomes of a message that cannot be read.
func (s *shop) givesUp() string {
	if s.onAWS() {
		return "Each service makes five attempts. Then its queue moves it to the dead-letter queue."
	}
	return "Each service gives it up, and keeps it with its dead letters."
}

// brokers names what experiments take away.
func (s *shop) brokers() string {
	switch {
	case !s.onAWS():
		return s.broker.Name()
	case s.Plain:
		return "SQS"
	}
	return "SNS and SQS"
}

// awaitSoon is await for what an experiment expects; what names it.
func (s *shop) awaitSoon(ctx context.Context, what string, condition func() bool) error {
	soon, cancel := context.WithTimeout(ctx, experimentPatience)
	defer cancel()
	err := s.await(soon, condition)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%s did not happen within %s", what, experimentPatience)
	}
	return err
}

// copies is how many repeated deliveries there were so far.
func (s *shop) copies() int {
	n := 0
	for _, service := range s.journal.Counts().Services {
		n += service.Repeats
	}
	return n
}

// verify waits until every service has every order, and is an error if some
// are missing, or there are too many.
func (s *shop) verify(ctx context.Context) error {
	r, err := s.settle(ctx, experimentPatience, s.unstoppedOrders)
	if err != nil {
		return err
	}
	if err := r.err(); err != nil {
		s.Logger.ErrorContext(ctx, "an experiment ended with a finding", "error", err)
		return errors.New("the databases differ: " + err.Error())
	}
	return nil
}

// placeFor places orders at the pace until the time is over.
func (s *shop) placeFor(ctx context.Context, d time.Duration) error {
	for n, end := 1, time.Now().Add(d); time.Now().Before(end); n++ {
		if _, err := place(ctx, s.url(), 1, func(int) request { return numbered(n) }); err != nil {
			return err
		}
		if !sleep(ctx, pace) {
			return ctx.Err()
		}
	}
	return nil
}

// countFromNow returns a function that counts the orders since this call, whoever has placed them.
func (s *shop) countFromNow() func() int {
	before := s.journal.Counts().Committed
	return func() int { return s.journal.Counts().Committed - before }
}

func (s *shop) killRelay(ctx context.Context, say func(string)) (string, error) {
	placed, copies, sent := s.countFromNow(), s.copies(), s.journal.Counts().Sent
	if _, err := place(ctx, s.url(), burst, numbered); err != nil {
		return "", err
	}
	// In the middle of its work, if it is not faster than this.
	if err := s.awaitSoon(ctx, "the first publish", func() bool { return s.journal.Counts().Sent > sent }); err != nil {
		return "", err
	}
	killed := s.relay.Kill()
	at := time.Now()
	if killed == 0 {
		return "", errors.New("no relay was running just now")
	}
	say(fmt.Sprintf("Process %d is killed. Orders still commit: see their messages wait in the database.", killed))
	if err := s.placeFor(ctx, 2500*time.Millisecond); err != nil {
		return "", err
	}
	another := func() bool { now := s.relay.State(); return now.Ready && now.PID != killed }
	if err := s.awaitSoon(ctx, "the start of another relay", another); err != nil {
		return "", err
	}
	next, away, n := s.relay.State().PID, time.Since(at), placed()
	say(fmt.Sprintf("Process %d continues.", next))
	if err := s.verify(ctx); err != nil {
		return "", err
	}
	return fmt.Sprintf("Process %d was killed; process %d continued after %.1f s. All %d orders placed meanwhile are in %s. %s",
		killed, next, away.Seconds(), n, s.everybody(), came(s.copies()-copies)), nil
}

// came says how many copies there were.
func came(copies int) string {
	switch copies {
	case 0:
		return "No copy arrived."
	case 1:
		return "One copy arrived, and had no effect."
	}
	return fmt.Sprintf("%d copies arrived, and had no effect.", copies)
}

func (s *shop) takeBrokerAway(ctx context.Context, say func(string)) (outcome string, err error) {
	before, placed := s.relay.State(), s.countFromNow()
	if err := s.setAway(true); err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, s.setAway(false)) }()
	say("The broker is cut off. Orders still commit: see their messages wait in the database.")
	if err := s.placeFor(ctx, brokerAway); err != nil {
		return "", err
	}
	backlog, err := s.readOutbox(ctx)
	if err != nil {
		return "", err
	}
	if err := s.setAway(false); err != nil {
		return "", err
	}
	say("The broker is available again.")
	back, n := time.Now(), placed()
	if err := s.verify(ctx); err != nil {
		return "", err
	}
	after := s.relay.State()
	return fmt.Sprintf("The broker was unavailable for %.1f s. %d orders were placed meanwhile, and %d waited; %.1f s after it recovered, they were in %s. "+
		"The relay failed to reach it %d times, and used up %d attempts.",
		brokerAway.Seconds(), n, backlog.Waiting-backlog.Blocked, time.Since(back).Seconds(), s.everybody(), after.Unavailable-before.Unavailable, after.Retried-before.Retried), nil
}

// setAway cuts the broker off, or lets it come back.
func (s *shop) setAway(away bool) (err error) {
	if s.away.Swap(away) == away {
		return nil
	}
	switch {
	case s.peers.nats != nil && away:
		s.peers.nats.Down()
	case s.peers.nats != nil:
		err = s.peers.nats.Up()
	case away:
		s.peers.proxy.Down()
	default:
		s.peers.proxy.Up()
	}
	s.journal.Touch()
	return err
}

func (s *shop) failNotification(ctx context.Context, say func(string)) (string, error) {
	at := slices.IndexFunc(s.reactions, func(r *reaction) bool { return r.name == "notification" })
	refused := s.journal.Counts().Services[at].Refusals
	s.mail.catcher.Down()
	defer s.mail.catcher.Up()
	begin, placed := time.Now(), s.countFromNow()
	say("The mail server closes every connection. Orders still commit.")
	if err := s.placeFor(ctx, mailAway/2); err != nil {
		return "", err
	}
	others := func() bool {
		for _, o := range s.journal.Newest(placed()) {
			for i, v := range o.Visits {
				if i != at && v.Done.IsZero() {
					return false
				}
			}
		}
		return true
	}
	down, cancel := context.WithDeadline(ctx, begin.Add(mailAway))
	defer cancel()
	if s.await(down, others) == nil {
		say(fmt.Sprintf("All but notification are done with the %d orders.", placed()))
	}
	if !sleep(ctx, time.Until(begin.Add(mailAway))) {
		return "", ctx.Err()
	}
	s.mail.catcher.Up()
	back, n := time.Now(), placed()
	say("The mail server is available again.")
	if err := s.verify(ctx); err != nil {
		return "", err
	}
	return fmt.Sprintf("The mail server was unavailable for %.1f s. %d orders were placed meanwhile; %.1f s after it recovered, each had its one mail. "+
		"Notification rejected %d messages.", mailAway.Seconds(), n, time.Since(back).Seconds(), s.journal.Counts().Services[at].Refusals-refused), nil
}

func (s *shop) deliverTwice(ctx context.Context, say func(string)) (string, error) {
	copies := s.copies()
	// Only the message of this customer is met.
	customer := fmt.Sprintf("twice-%d", time.Now().UnixMilli())
	lost := s.peers.proxy.Add(awsproxy.Rule{Containing: customer, Count: 1, Fault: awsproxy.LoseAnswer()})
	defer lost()
	ids, err := place(ctx, s.url(), 1, func(int) request { return request{CustomerID: customer, AmountCents: 4999} })
	if err != nil {
		return "", err
	}
	say("The answer to the message of " + customer + " is lost.")
	twice := func() bool {
		o, _ := s.journal.Find(ids[0])
		for _, v := range o.Visits {
			if v.Repeats == 0 {
				return false
			}
		}
		return true
	}
	if err := s.awaitSoon(ctx, "the delivery of a copy to everybody", twice); err != nil {
		return "", err
	}
	if err := s.verify(ctx); err != nil {
		return "", err
	}
	return fmt.Sprintf("The order of %s came twice to %s. %s", customer, s.everybody(), came(s.copies()-copies)), nil
}

func (s *shop) poisonMessage(ctx context.Context, say func(string)) (string, error) {
	before, err := s.deadLetters(ctx)
	if err != nil {
		return "", err
	}
	begin, placed := time.Now(), s.countFromNow()
	if err := s.poison(ctx); err != nil {
		return "", err
	}
	say("It is in. " + s.givesUp() + " Other orders do not wait for it.")
	if err := s.placeFor(ctx, 2*time.Second); err != nil {
		return "", err
	}
	if err := s.awaitDeadLetters(ctx, before); err != nil {
		return "", err
	}
	took, n := time.Since(begin), placed()
	if err := s.verify(ctx); err != nil {
		return "", err
	}
	if !s.onAWS() {
		return fmt.Sprintf("After %.1f s the message is among the dead letters of %s. %d other orders were handled meanwhile.", took.Seconds(), s.everybody(), n), nil
	}
	where, each := "the dead-letter queues of "+s.everybody(), " each"
	if s.Plain {
		where, each = "the dead-letter queue of "+s.everybody(), ""
	}
	return fmt.Sprintf("After five attempts%s, %.1f s, the message is in %s. %d other orders were handled meanwhile.", each, took.Seconds(), where, n), nil
}

// awaitDeadLetters waits until every dead-letter queue has more than before.
func (s *shop) awaitDeadLetters(ctx context.Context, before []int) error {
	soon, cancel := context.WithTimeout(ctx, experimentPatience)
	defer cancel()
	for {
		now, err := s.deadLetters(soon)
		if err != nil {
			return err
		}
		arrived := 0
		for i := range now {
			if now[i] > before[i] {
				arrived++
			}
		}
		if arrived == len(now) {
			return nil
		}
		if !sleep(soon, queryEvery) {
			return fmt.Errorf("the message is in %d of %d dead-letter queues", arrived, len(now))
		}
	}
}

// deadLetters are how many each service's dead-letter queue has.
func (s *shop) deadLetters(ctx context.Context) ([]int, error) {
	dead := make([]int, len(s.reactions))
	for i, r := range s.reactions {
		var err error
		if _, dead[i], err = s.broker.Depth(ctx, r.name); err != nil {
			return nil, err
		}
	}
	return dead, nil
}
