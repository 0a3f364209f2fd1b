package kafkaserver

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"hash"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Users are those who can log in at Kafka.Login, with their passwords. They have no rights
// until a test gives them some.
var Users = map[string]string{
	"shop":   "p@ss:w/rd%",
	"relay":  "r",
	"mail":   "m",
	"reader": "d",
	"nobody": "n",
}

// plainUsers are the users as the settings of the mechanism PLAIN have them.
func plainUsers() string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(Users)) {
		fmt.Fprintf(&text, " user_%s=%q", name, Users[name])
	}
	return text.String()
}

// addUsers has Kafka know the users for the mechanisms SCRAM-SHA-256 and SCRAM-SHA-512.
func (a *Access) addUsers(ctx context.Context) error {
	if err := errors.Join(a.addScram(ctx, 1, sha256.New), a.addScram(ctx, 2, sha512.New)); err != nil {
		return err
	}
	return untilKnown(ctx, "the users", func() (bool, error) {
		known, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, a.admin)
		if err != nil {
			return false, err
		}
		passwords := 0
		for _, user := range known.Results {
			passwords += len(user.CredentialInfos)
		}
		return passwords == 2*len(Users), nil
	})
}

func (a *Access) addScram(ctx context.Context, mechanism int8, hashed func() hash.Hash) error {
	const iterations = 4096 // the least that Kafka takes
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for name, password := range Users {
		salt := []byte(rand.Text())
		salted, err := pbkdf2.Key(hashed, password, salt, iterations, hashed().Size())
		if err != nil {
			return err
		}
		u := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
		u.Name, u.Mechanism, u.Iterations, u.Salt, u.SaltedPassword = name, mechanism, iterations, salt, salted
		req.Upsertions = append(req.Upsertions, u)
	}
	resp, err := req.RequestWith(ctx, a.admin)
	if err != nil {
		return fmt.Errorf("add users: %w", err)
	}
	for _, r := range resp.Results {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return fmt.Errorf("add user %s: %w", r.User, err)
		}
	}
	return nil
}

// Allow gives a user the right to an operation on a resource, whose name may be the beginning
// of others'.
func (a *Access) Allow(ctx context.Context, user string, resource kmsg.ACLResourceType, name string, operation kmsg.ACLOperation) error {
	req := kmsg.NewPtrCreateACLsRequest()
	c := kmsg.NewCreateACLsRequestCreation()
	c.ResourceType, c.ResourceName, c.ResourcePatternType = resource, name, kmsg.ACLResourcePatternTypePrefixed
	c.Principal, c.Host, c.Operation, c.PermissionType = "User:"+user, "*", operation, kmsg.ACLPermissionTypeAllow
	req.Creations = append(req.Creations, c)
	resp, err := req.RequestWith(ctx, a.admin)
	if err != nil {
		return fmt.Errorf("allow %s: %w", user, err)
	}
	if err := kerr.ErrorForCode(resp.Results[0].ErrorCode); err != nil {
		return fmt.Errorf("allow %s: %w", user, err)
	}
	ask := kmsg.NewPtrDescribeACLsRequest()
	ask.ResourceType, ask.ResourceName, ask.ResourcePatternType = c.ResourceType, &c.ResourceName, c.ResourcePatternType
	ask.Principal, ask.Operation, ask.PermissionType = &c.Principal, c.Operation, c.PermissionType
	return untilKnown(ctx, "the right of "+user, func() (bool, error) {
		known, err := ask.RequestWith(ctx, a.admin)
		return err == nil && len(known.Resources) > 0, err
	})
}
