package publishers

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestKeysFollowTheCredentialsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "credentials")
	for name, value := range map[string]string{
		"AWS_SHARED_CREDENTIALS_FILE": file, "AWS_CONFIG_FILE": file + ".none", "AWS_PROFILE": "shop", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_WEB_IDENTITY_TOKEN_FILE": "",
	} {
		t.Setenv(name, value)
	}
	keys := func(id string) string {
		return "[default]\naws_access_key_id=OTHER\naws_secret_access_key=s\n[shop]\naws_access_key_id=" + id + "\naws_secret_access_key=s\n"
	}
	synctest.Test(t, func(t *testing.T) {
		var p Set
		for _, step := range []struct{ file, want string }{
			{keys("ONE"), "ONE"},
			{keys("TWO"), "TWO"},
			{"", "TWO"}, // its writer has only begun
			{"[shop]\n", "TWO"},
			{keys("THREE"), "THREE"},
		} {
			if err := os.WriteFile(file, []byte(step.file), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := p.connect(t.Context(), "eu-west-1"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if got, err := p.sqs.Options().Credentials.Retrieve(t.Context()); err != nil || got.AccessKeyID != step.want {
				t.Errorf("file %q: the key is %q (%v), want %s", step.file, got.AccessKeyID, err, step.want)
			}
		}
	})
}
