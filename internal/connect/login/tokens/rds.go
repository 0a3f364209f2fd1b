package tokens

import (
	"context"
	"errors"
	"net"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/feature/rds/auth"

	"github.com/postrider/postrider/internal/connect/login/awskeys"
	"github.com/postrider/postrider/internal/connect/netconn"
)

// rdsRegion finds the region in the name of an endpoint. In China it stands after "rds".
var rdsRegion = regexp.MustCompile(`\.([a-z]+(?:-[a-z]+)+-\d+)\.(?:rds\.)?amazonaws\.`)

// rdsToken signs a token for each connection. That takes no request.
func rdsToken(ctx context.Context, a Account) (string, error) {
	keys, err := awskeys.Cache.Get(ctx)
	if err != nil {
		return "", err
	}
	if found := rdsRegion.FindStringSubmatch(strings.ToLower(a.Host)); found != nil {
		keys.Region = found[1]
	}
	if keys.Region == "" {
		return "", &netconn.NoPassword{Err: errors.New("the host's name has no region: set AWS_REGION")}
	}
	endpoint := net.JoinHostPort(a.Host, a.Port)
	return auth.BuildAuthToken(ctx, endpoint, keys.Region, a.User, credentials.StaticCredentialsProvider{Value: keys.Credentials})
}

// RDSAdvice returns what to check after RDS has refused a token. setup says how the database's user
// gets IAM authentication. That would lock out an RDS Proxy that connects with a password:
// https://docs.amazonaws.cn/en_us/AmazonRDS/latest/UserGuide/rds-proxy-iam-setup.html
func RDSAdvice(host, user, setup string) string {
	policy := "the IAM role needs rds-db:connect on arn:aws:rds-db:REGION:ACCOUNT:dbuser:RESOURCE_ID/" + user + " (deploy/iam/database.json). "
	if strings.Contains(strings.ToLower(host), ".proxy-") {
		return policy + "RESOURCE_ID is the proxy's (prx-…), and the proxy needs IAM authentication for this user: see docs/operate/logins.md#rds-proxy"
	}
	return policy + "The server needs IAM authentication, and the URL its own endpoint. " +
		"The next step ends password authentication for the user, also from an RDS Proxy, so use a dedicated user: " + setup
}
