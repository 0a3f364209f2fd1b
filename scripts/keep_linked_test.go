//go:build unix

// Package scripts tests the scripts that run the tests.
package scripts

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// A program is taken from the folder only if nothing about it has changed.
func TestKeepLinked(t *testing.T) {
	script, err := filepath.Abs("keep-linked.sh")
	must(t, err)
	source, folder := t.TempDir(), t.TempDir()
	write := func(name, text string) { must(t, os.WriteFile(filepath.Join(source, name), []byte(text), 0o600)) }
	const mark = "from the folder"
	build := func(flags, prints string, kept bool) {
		t.Helper()
		program := filepath.Join(t.TempDir(), "program")
		cmd := exec.Command("go", "build", "-toolexec='"+script+"'", "-trimpath", "-buildvcs=false", "-ldflags=-s "+flags, "-o", program)
		cmd.Dir, cmd.Env = source, append(os.Environ(), "GOWORK=off", "POSTRIDER_TEST_LINKED="+folder)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		data, err := os.ReadFile(program)
		must(t, err)
		out, err := exec.Command(program).CombinedOutput()
		if marked := bytes.HasSuffix(data, []byte(mark)); err != nil || string(out) != prints || marked != kept {
			t.Errorf("the program prints %q (%v), and is from the folder: %v; want %q and %v", out, err, marked, prints, kept)
		}
	}

	write("go.mod", "module program\n")
	write("main.go", `package main; var text = "first"; func main() { print(text) }`)
	build("", "first", false)
	files, err := filepath.Glob(filepath.Join(folder, "*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the folder has %q (%v)", files, err)
	}
	data, err := os.ReadFile(files[0])
	must(t, err)
	must(t, os.WriteFile(files[0], append(data, mark...), 0o700))

	build("", "first", true)
	build("-X main.text=flag", "flag", false)
	write("main.go", `package main; var text = "second"; func main() { print(text) }`)
	build("", "second", false)
	must(t, os.RemoveAll(folder))
	build("", "second", false)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
