package kafkaserver

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/postrider/postrider/test/internal/certs"
)

// EnvKafka names the variable with the brokers of a running cluster, for Shared: host:port,
// with commas between. Clients must be allowed to do everything there, without a login. With
// the value "kfake", tests use kfake alone.
const EnvKafka = "POSTRIDER_TEST_KAFKA"

const (
	startTimeout = 5 * time.Minute // 5 s on a quiet machine
	// attempts are how often other ports are tried, if somebody else took ours.
	attempts = 5
)

// Options say how Apache Kafka runs.
type Options struct {
	// Nodes is how many there are. Each is a broker and a controller. 0: 1.
	Nodes int
	// Links is how many Links there are.
	Links int
	// Proxy returns another address for the given one. If it is set, clients use that in place of the Link.
	Proxy func(address string) (string, error)
	// Settings are further settings of the nodes, or others than the standard's.
	Settings map[string]string
}

// Kafka is a cluster of Apache Kafka. Each node is a process, which ends with the one that
// started it. Its Access has no Link: the nodes may be stopped, but not their connections.
type Kafka struct {
	*Access

	// Login and Secure are further addresses of the first node. Login wants SASL. Secure wants
	// TLS, and a certificate of the client.
	Login, Secure string
	// Certs are the certificates for Secure.
	Certs certs.Files

	restarting sync.Mutex

	options   Options
	id        string // of the cluster
	dir       string
	libraries string
	nodes     []*node
	linked    chan *Access // those with a Link that nobody uses
	listeners []net.Listener
}

// SharedIsKilled lets the shared node come back soon after a kill. Set it in TestMain. The price is
// that Kafka takes the node for dead if a busy machine stalls it for three seconds.
var SharedIsKilled bool

// Shared returns the cluster that all tests of this process share. It has one node, which
// starts with the first call and ends with the process. The error is ErrOnlyKfake if this
// machine cannot run it.
var Shared = sync.OnceValues(func() (*Kafka, error) {
	switch seeds := os.Getenv(EnvKafka); seeds {
	case "":
		o := Options{Links: 8}
		if !SharedIsKilled {
			o.Settings = map[string]string{"broker.session.timeout.ms": "120000"}
		}
		return StartKafka(context.Background(), o)
	case "kfake":
		return nil, fmt.Errorf("%w: %s says so", ErrOnlyKfake, EnvKafka)
	default:
		k := &Kafka{Access: &Access{seeds: strings.Split(seeds, ",")}}
		return k, k.connect()
	}
})

// StartKafka starts a cluster, and returns once all its nodes answer. If that fails nothing is
// left, and the error holds the end of a node's log.
func StartKafka(ctx context.Context, o Options) (*Kafka, error) {
	libraries, err := install(ctx)
	if err != nil {
		return nil, err
	}
	return startKafka(ctx, libraries, o)
}

func startKafka(ctx context.Context, libraries string, o Options) (k *Kafka, err error) {
	o.Nodes = max(1, o.Nodes)
	for range attempts {
		k := &Kafka{options: o, libraries: libraries, id: newID(), linked: make(chan *Access, o.Links)}
		if err = k.create(ctx); err == nil {
			return k, nil
		}
		err = errors.Join(fmt.Errorf("start Kafka: %w", err), k.Close())
		if !strings.Contains(err.Error(), "Address already in use") {
			break
		}
	}
	return nil, err
}

// newID returns an id as Kafka writes them.
func newID() string {
	id := uuid.New()
	return base64.RawURLEncoding.EncodeToString(id[:])
}

func (k *Kafka) create(ctx context.Context) (err error) {
	if k.dir, err = os.MkdirTemp("", "postrider-kafka-"); err != nil {
		return err
	}
	if k.Certs, err = certs.Write(k.dir); err != nil {
		return err
	}
	for i := range k.options.Nodes {
		n, err := newNode(k, i+1)
		if err != nil {
			return err
		}
		k.nodes = append(k.nodes, n)
	}
	k.Login, k.Secure = address(k.nodes[0].ports[listenerLogin]), address(k.nodes[0].ports[listenerSecure])
	if err := k.link(); err != nil {
		return err
	}
	for _, n := range k.nodes {
		if err := n.configure(k); err != nil {
			return err
		}
		if err := n.run(); err != nil {
			return err
		}
	}
	k.Access = &Access{}
	for _, n := range k.nodes {
		k.seeds = append(k.seeds, address(n.ports[listenerDirect]))
	}
	if err := k.connect(); err != nil {
		return err
	}
	if err := k.awaitNodes(ctx); err != nil {
		return err
	}
	return k.addUsers(ctx)
}

// link makes the Links, each with an address for every node.
func (k *Kafka) link() error {
	for i := range k.options.Links {
		a := &Access{Link: newLink()}
		for _, n := range k.nodes {
			front, err := k.front(a.Link, address(n.ports[linkListener(i)]))
			if err != nil {
				return err
			}
			n.advertised[linkListener(i)] = int(netip.MustParseAddrPort(front).Port())
			a.seeds = append(a.seeds, front)
		}
		if err := a.connect(); err != nil {
			return err
		}
		k.linked <- a
	}
	return nil
}

// front returns the address at which clients reach a node's listener.
func (k *Kafka) front(link *Link, address string) (string, error) {
	if k.options.Proxy != nil {
		return k.options.Proxy(address)
	}
	l, err := link.forward(address)
	if err != nil {
		return "", err
	}
	k.listeners = append(k.listeners, l)
	return l.Addr().String(), nil
}

func address(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// Linked returns an Access with a Link that nobody else has until release is called.
func (k *Kafka) Linked() (a *Access, release func(), err error) {
	select {
	case a := <-k.linked:
		return a, func() {
			a.Link.Resume()
			a.Link.Cut()
			k.linked <- a
		}, nil
	default:
		return nil, nil, errors.New("kafkaserver: no Link is free")
	}
}

// Ours reports whether this process has started the cluster.
func (k *Kafka) Ours() bool { return len(k.nodes) > 0 }

// Kill ends a node as a power cut does, but for what the system had not written yet. The nodes
// are counted from 1, as Kafka does.
func (k *Kafka) Kill(node int) { k.nodes[node-1].end("KILL") }

// Run starts a node again, at its addresses and with what it had on disk. It returns once all
// nodes answer.
func (k *Kafka) Run(ctx context.Context, node int) error {
	if err := k.nodes[node-1].run(); err != nil {
		return err
	}
	return k.awaitNodes(ctx)
}

// Restart kills the first node and runs it again. Several callers take turns.
func (k *Kafka) Restart(ctx context.Context) error {
	k.restarting.Lock()
	defer k.restarting.Unlock()
	k.Kill(1)
	return k.Run(ctx, 1)
}

// awaitNodes waits until the cluster has all nodes that run.
func (k *Kafka) awaitNodes(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	running := 0
	for _, n := range k.nodes {
		if n.stdin != nil {
			running++
		}
	}
	for {
		limited, cancel := context.WithTimeout(ctx, time.Second)
		known, err := kmsg.NewPtrMetadataRequest().RequestWith(limited, k.admin)
		cancel()
		if err == nil && len(known.Brokers) == running && known.ClusterID != nil && *known.ClusterID == k.id {
			return nil
		}
		for _, n := range k.nodes {
			if n.stdin != nil && n.hasEnded() {
				return fmt.Errorf("node %d ended at once\n%s", n.id, n.logTail())
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the nodes do not answer: %w\n%s", ctx.Err(), k.nodes[0].logTail())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// Close ends the nodes and removes what they had.
func (k *Kafka) Close() error {
	for _, l := range k.listeners {
		_ = l.Close()
	}
	for len(k.linked) > 0 {
		(<-k.linked).admin.Close()
	}
	if k.Access != nil && k.admin != nil {
		k.admin.Close()
	}
	for _, n := range k.nodes {
		n.end("")
	}
	if k.dir == "" {
		return nil
	}
	return os.RemoveAll(k.dir)
}
