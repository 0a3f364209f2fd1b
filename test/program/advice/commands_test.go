package advice_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/creack/pty"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/test/internal/programs"
)

// environment has the URL, so that printed commands can name the variable in place of a password.
func (f *fixture) environment() []string {
	return programs.Environment(f, "DATABASE_URL="+f.url, "POSTRIDER_HTTP=127.0.0.1:0")
}

// postrider runs a command on the database.
func (f *fixture) postrider(args ...string) (code int, output string) {
	code, stdout, stderr := programs.Run(f, f.environment(), programs.Postrider, append(args, "--db", f.url)...)
	return code, stdout + stderr
}

func (f *fixture) mustRun(args ...string) string {
	f.Helper()
	code, output := f.postrider(args...)
	if code != 0 {
		f.Fatalf("postrider %q: exit code %d\n%s", args, code, output)
	}
	return output
}

// awaitCommands waits until status prints commands of these shapes for a problem. A finding can lack
// them at first, for example while MySQL does not show who holds a lock.
func (f *fixture) awaitCommands(p problem, shapes ...string) (commands map[string]string) {
	f.Helper()
	f.eventually("status prints the commands", func() error {
		var text string
		commands, text = f.printedCommands(p)
		for _, shape := range shapes {
			if commands[shape] == "" || !strings.Contains(text, commands[shape]) {
				return fmt.Errorf("there is no %q in\n%s", shape, text)
			}
		}
		return nil
	})
	return commands
}

// printedCommands returns the lines with a problem's commands by shape, and the text that people see.
// It takes the lines from status --json, which says to which problem they belong.
func (f *fixture) printedCommands(p problem) (commands map[string]string, text string) {
	f.Helper()
	var status struct {
		Problems []struct {
			admin.Finding
			Steps []string `json:"next"`
		}
	}
	args := append([]string{"status", "--max-age", maxAge.String()}, f.statusFlags...)
	text = f.mustRun(args...)
	f.must(json.Unmarshal([]byte(f.mustRun(append(args, "--json")...)), &status))
	commands = map[string]string{}
	for _, found := range status.Problems {
		if problemOf(found.Finding) != p {
			continue
		}
		for _, line := range found.Steps {
			command := adminview.Steps([]string{line})[0].Command
			if command == "" {
				continue
			}
			if !isTested(p.kind, shapeOf(command)) {
				f.Errorf("no test runs %q: %s", shapeOf(command), line)
			}
			commands[shapeOf(command)] = line
		}
	}
	return commands, text
}

// run runs a printed line as it is, with its comment, and returns the output.
func (f *fixture) run(line string) string {
	f.Helper()
	if adminview.IsSQL(line) {
		return f.runSQL(line)
	}
	// An operator has a terminal, and confirms what the command asks.
	keyboard, terminal, err := pty.Open()
	f.must(err)
	defer keyboard.Close()
	defer terminal.Close()
	_, err = keyboard.WriteString("y\n")
	f.must(err)

	var output programs.Output
	cmd := exec.CommandContext(f.Context(), "bash", "-c", line)
	path := filepath.Dir(programs.Path(programs.Postrider)) + string(os.PathListSeparator) + os.Getenv("PATH")
	cmd.Env = append(f.environment(), "PATH="+path)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = f.TempDir(), terminal, &output, &output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // with the shell's child
	f.must(cmd.Start())
	f.Cleanup(func() {
		if f.Failed() {
			f.Logf("%s\n%s", line, output.String())
		}
	})
	if strings.HasPrefix(line, "postrider relay ") { // it runs until the test ends
		f.Cleanup(func() { _ = cmd.Wait() })
		return ""
	}
	err = cmd.Wait()
	reportsProblem := strings.HasPrefix(line, "postrider doctor ") && cmd.ProcessState.ExitCode() == 1
	if err != nil && !reportsProblem {
		f.Fatal(err)
	}
	return output.String()
}

// runSQL returns the rows of a query. Other statements can be scripts, and have no output.
func (f *fixture) runSQL(line string) string {
	f.Helper()
	if !strings.HasPrefix(line, "SELECT") {
		f.exec(line)
		return ""
	}
	rows, err := f.db.QueryContext(f.Context(), line)
	f.must(err)
	defer rows.Close()
	columns, err := rows.Columns()
	f.must(err)
	var out strings.Builder
	for rows.Next() {
		values := make([]any, len(columns))
		for i := range values {
			values[i] = new([]byte)
		}
		f.must(rows.Scan(values...))
		for _, v := range values {
			fmt.Fprintf(&out, "%s|", *v.(*[]byte))
		}
	}
	f.must(rows.Err())
	return out.String()
}

var (
	quotedWord = regexp.MustCompile(`\$'(\\.|[^'\\])*'|'[^']*'|"[^"]*"`)
	sqlWord    = regexp.MustCompile(`\b[A-Z]{2,}\b|[a-z_.]+\(`)
)

// shapeOf returns a command without its names and numbers, such as "discard --route --state failed". The
// shape of SQL is its first three keywords and functions. All scripts have the shape BEGIN.
func shapeOf(command string) string {
	command = quotedWord.ReplaceAllString(command, "x")
	if strings.HasPrefix(command, "BEGIN") {
		return "BEGIN"
	}
	if adminview.IsSQL(command) {
		return strings.ReplaceAll(strings.Join(sqlWord.FindAllString(command, 3), " "), "(", "")
	}
	words := strings.Fields(strings.ReplaceAll(command, "=", " "))[1:]
	var shape []string
	for i, word := range words {
		isName := i == 0 || i == 1 && words[0] == "route"
		isFlag := strings.HasPrefix(word, "--") && word != "--db"
		selects := i > 0 && slices.Contains([]string{"--state", "--dropped"}, words[i-1])
		if isName || isFlag || selects {
			shape = append(shape, word)
		}
	}
	return strings.Join(shape, " ")
}
