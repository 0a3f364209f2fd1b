package kafkabroker

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// permissions says what is missing after an error, as an ACL and as an action of Amazon MSK.
var permissions = map[*kerr.Error]string{
	kerr.TopicAuthorizationFailed: "Describe on the topic, and Write to publish or Read to consume " +
		"(with IAM kafka-cluster:DescribeTopic, and WriteData or ReadData)",
	kerr.GroupAuthorizationFailed:           "Read on the group (with IAM kafka-cluster:DescribeGroup and AlterGroup)",
	kerr.ClusterAuthorizationFailed:         "IdempotentWrite on the cluster (with IAM kafka-cluster:WriteDataIdempotently)",
	kerr.TransactionalIDAuthorizationFailed: "Write on the transactional id (with IAM kafka-cluster:DescribeTransactionalId and AlterTransactionalId)",
}

// namePermission adds the missing permission to an error, once.
func namePermission(err error) error {
	code, _ := errors.AsType[*kerr.Error](err)
	needed := permissions[code]
	if code == kerr.SaslAuthenticationFailed && strings.Contains(err.Error(), "Access denied") { // MSK has no code for it
		needed = "kafka-cluster:Connect on the cluster"
	}
	if needed == "" || strings.Contains(err.Error(), "kafka-cluster:") {
		return err
	}
	return fmt.Errorf("%w: the client needs %s", err, needed)
}

// checkWrite returns an error if Kafka says that the client may see the topic, but not write to it.
// A broker that does not tell the permissions is no error.
func checkWrite(ctx context.Context, client *kgo.Client, topic string) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics, req.IncludeTopicAuthorizedOperations = []kmsg.MetadataRequestTopic{{Topic: &topic}}, true
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Topics) != 1 {
		return err
	}
	may := func(o kmsg.ACLOperation) bool { return resp.Topics[0].AuthorizedOperations&(1<<o) != 0 }
	if may(kmsg.ACLOperationDescribe) && !may(kmsg.ACLOperationWrite) {
		return fmt.Errorf("%w: the client needs Write on the topic (with IAM kafka-cluster:WriteData)", kerr.TopicAuthorizationFailed)
	}
	return nil
}
