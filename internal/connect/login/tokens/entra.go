package tokens

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"github.com/postrider/postrider/internal/connect/login"
)

// entraTokens has a *login.Cache[string] for each scope. One token serves all databases of a fleet.
var entraTokens sync.Map

func entraToken(ctx context.Context, a Account) (string, error) {
	scope, _ := login.EntraScope(a.Host)
	cache, _ := entraTokens.LoadOrStore(scope, login.NewCache(func(ctx context.Context) (string, time.Time, error) { return askEntra(ctx, scope) }))
	return cache.(*login.Cache[string]).Get(ctx)
}

// askEntra creates the credential anew. An old one would return its cached token until shortly
// before that expires, and one request that hangs would block the others.
//
// That does not renew a managed identity's token. MSAL caches it for the whole process, until the
// refresh time that Azure has sent, or else until 5 minutes before it expires (apps/managedidentity
// in microsoft-authentication-library-for-go). The Cache asks again after half of the remaining
// time, so it still gets the next token before this one expires.
func askEntra(ctx context.Context, scope string) (string, time.Time, error) {
	credential, err := azidentity.NewDefaultAzureCredential(nil)
	if err != nil {
		return "", time.Time{}, err
	}
	asked := time.Now()
	token, err := credential.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{scope}})
	if failed, ok := errors.AsType[*azidentity.AuthenticationFailedError](err); ok && failed.RawResponse != nil {
		var refusal struct {
			Description string `json:"error_description"`
		}
		body, _ := runtime.Payload(failed.RawResponse) // the status is enough
		_ = json.Unmarshal(body, &refusal)
		err = fmt.Errorf("the answer of Microsoft Entra is %s. %s", failed.RawResponse.Status, refusal.Description) // the SDK's text quotes the whole body
	}
	return token.Token, token.ExpiresOn.Add(-time.Since(asked)), err // the SDK counts from the end of the request
}
