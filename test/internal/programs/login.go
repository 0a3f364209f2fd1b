package programs

import "net/http"

const (
	// Token is the operators' token of the dashboards in tests.
	Token = "sixteen-characters"
	// WithToken is the environment variable that gives a program this token.
	WithToken = "POSTRIDER_DASHBOARD_TOKEN=" + Token
)

// Get is http.Get for an operator: it sends Token.
func Get(url string) (*http.Response, error) {
	r, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+Token)
	r.Close = true // an idle connection would outlast the test
	return http.DefaultClient.Do(r)
}
