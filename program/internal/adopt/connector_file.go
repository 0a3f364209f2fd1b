package adopt

import (
	"encoding/json"
	"errors"
	"io"
	"regexp"
	"strings"

	"github.com/magiconair/properties"
	"go.yaml.in/yaml/v4"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/debezium"
)

// strimzi matches the kind of a connector in Strimzi's YAML.
var strimzi = regexp.MustCompile(`(?m)^kind:\s*["']?KafkaConnector\b`)

// ReadConnector reads a connector's settings: JSON, properties or Strimzi's YAML. It passes on no
// error of a parser, because that can quote a password.
func ReadConnector(text string) (*debezium.Connector, error) {
	var options any
	switch trimmed := clean.Trim(text); {
	case strings.HasPrefix(trimmed, "{"), strings.HasPrefix(trimmed, "["):
		return debezium.ReadConnector(text)
	case strimzi.MatchString(text):
		found, err := strimziOptions(text)
		if err != nil {
			return nil, err
		}
		options = found
	default:
		file, err := (&properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}).LoadBytes([]byte(text))
		if err != nil {
			return nil, errors.New("it is not a valid properties file")
		}
		values := file.Map()
		if values["transforms"] == "" && values["debezium.transforms"] == "" && values["debezium.source.transforms"] == "" {
			return nil, errors.New("it is neither JSON, nor a KafkaConnector of Strimzi, nor a properties file with the option transforms")
		}
		options = values
	}
	asJSON, err := json.Marshal(options)
	if err != nil {
		return nil, errors.New("spec.config has a value that is not text")
	}
	return debezium.ReadConnector(string(asJSON))
}

// strimziOptions returns the options of the only KafkaConnector among the documents.
func strimziOptions(text string) (options map[string]any, err error) {
	documents, err := yaml.NewLoader(strings.NewReader(text))
	for err == nil {
		var document map[string]any
		if err = documents.Load(&document); err != nil || document["kind"] != "KafkaConnector" {
			continue
		}
		if options != nil {
			return nil, errors.New("it has several KafkaConnectors: save the one for this table in a file of its own")
		}
		spec, _ := document["spec"].(map[string]any)
		if options, _ = spec["config"].(map[string]any); options == nil {
			return nil, errors.New("the KafkaConnector has no spec.config")
		}
		options["connector.class"] = spec["class"]
	}
	if !errors.Is(err, io.EOF) || options == nil {
		return nil, errors.New("it is not valid YAML")
	}
	return options, nil
}
