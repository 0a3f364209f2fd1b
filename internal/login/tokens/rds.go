package tokens

import (
	"context"
	"errors"
	"net"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/feature/rds/auth"

	"github.com/postrider/postrider/internal/login/awskeys"
	"github.com/postrider/postrider/internal/transport/netfault"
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
		return "", &netfault.NoPassword{Err: errors.New("the host's name has no region: set AWS_REGION")}
	}
	endpoint := net.JoinHostPort(a.Host, a.Port)
	return auth.BuildAuthToken(ctx, endpoint, keys.Region, a.User, credentials.StaticCredentialsProvider{Value: keys.Credentials})
}
