package cli

import (
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

type completionCommand struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"bash, zsh or fish."`
}

func (*completionCommand) Help() string {
	return `Add one of these lines to your shell's startup file:

  source <(postrider completion bash)    # ~/.bashrc
  source <(postrider completion zsh)     # ~/.zshrc, after compinit
  postrider completion fish | source     # ~/.config/fish/config.fish`
}

// The scripts pass the words up to the cursor to `postrider complete`. So they fit every version.
// If it has no answer, the shell completes names of files.
var completionScripts = map[string]string{
	"bash": `_postrider() {
	COMPREPLY=($("$1" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o default -F _postrider postrider
`,
	"zsh": `_postrider() {
	local -a found
	found=(${(f)"$(${words[1]} complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)"})
	if (( $#found )); then compadd -- $found; else _files; fi
}
compdef _postrider postrider
`,
	"fish": `function __postrider_complete
	set -l words (commandline -opc)
	set -l current (commandline -ct)
	set -l found (postrider complete -- $words[2..] "$current" 2>/dev/null)
	if set -q found[1]; printf '%s\n' $found; else; __fish_complete_path "$current"; end
end
complete -c postrider -f -a '(__postrider_complete)'
`,
}

func (c *completionCommand) Run(p *process) error {
	_, err := io.WriteString(p.Stdout, completionScripts[c.Shell])
	return err
}

// completeCommand prints what the last word may become.
type completeCommand struct {
	Words []string `arg:""`
}

func (c *completeCommand) Run(p *process, k *kong.Context) error {
	before, last := c.Words[:len(c.Words)-1], c.Words[len(c.Words)-1]
	if len(before) > 0 && before[0] == "help" {
		before = before[1:]
	}
	_, node := commandOf(k.Kong, before)
	all := candidates(node, before, last)
	return printLines(p.Stdout, slices.DeleteFunc(all, func(word string) bool { return !strings.HasPrefix(word, last) })...)
}

// candidates returns the words that may follow those before, for the command node.
func candidates(node *kong.Node, before []string, last string) (words []string) {
	flags := slices.Concat(node.AllFlags(true)...)
	for _, f := range flags {
		if n := len(before); n > 0 && !f.IsBool() && (before[n-1] == "--"+f.Name || before[n-1] == "-"+string(f.Short)) {
			return choices(f.Value)
		}
	}
	if strings.HasPrefix(last, "-") {
		for _, f := range flags {
			words = append(words, "--"+f.Name)
		}
		return words
	}
	for _, child := range node.Children {
		if !child.Hidden {
			words = append(words, child.Name)
		}
	}
	for _, argument := range node.Positional {
		words = append(words, choices(argument)...)
	}
	return words
}

func choices(v *kong.Value) []string {
	return slices.DeleteFunc(v.EnumSlice(), func(word string) bool { return word == "" })
}
