package alerts

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	root = "../../.."
	// statusPackage finds the problems that the status reports.
	statusPackage = "internal/observe/watch"
	// keyWords is how many words of a message identify it.
	keyWords = 9
)

// mayReport spares the parser most files.
var mayReport = regexp.MustCompile(`\.Warn|\.Error(Context)?\([^)]|slog\.Level(Warn|Error)|\*findings|\bMistake = `)

// problemsInSource returns the key of each problem that the product can report, and a file that reports it.
func problemsInSource(t *testing.T) map[string]string {
	notProduct := []string{"bench", "chaos", "deploy", "examples", "node_modules", "repocheck", "sdk", "testdata", "testkit"}
	repository := os.DirFS(root)
	found := map[string]string{}
	err := fs.WalkDir(repository, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || file == ".":
			return err
		case entry.IsDir() && (slices.Contains(notProduct, entry.Name()) || entry.Name()[0] == '.'):
			return fs.SkipDir
		case path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(repository, file)
		if err == nil && mayReport.Match(source) {
			for _, key := range problemsInFile(t, file, string(source)) {
				found[key] = file
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func problemsInFile(t *testing.T, file, source string) (keys []string) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	directory, function := path.Dir(file), ""
	ast.Inspect(parsed, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			function = path.Join(directory, node.Name.Name)
		case *ast.ValueSpec:
			if node.Type != nil && types.ExprString(node.Type) == "Mistake" && len(node.Values) == 1 {
				keys = append(keys, "status: mistake "+keyOf(node.Values[0], function))
			}
		case *ast.CallExpr:
			if message := loggedMessage(node); message != nil {
				keys = append(keys, "log: "+keyOf(message, function))
			}
			if text := statusText(node); text != nil && directory == statusPackage {
				keys = append(keys, "status: "+keyOf(text, function))
			}
		}
		return true
	})
	return keys
}

// loggedMessage returns the message of a call that logs a warning or an error, or nil.
func loggedMessage(call *ast.CallExpr) ast.Expr {
	method, isMethod := call.Fun.(*ast.SelectorExpr)
	if !isMethod || slices.Contains([]string{"http", "caddyhttp", "status", "grpcstatus", "t"}, types.ExprString(method.X)) {
		return nil
	}
	switch method.Sel.Name {
	case "Warn", "Error":
		return argument(call, 0)
	case "WarnContext", "ErrorContext":
		return argument(call, 1)
	case "Log", "LogAttrs", "NewRecord":
		if len(call.Args) > 2 && !slices.Contains([]string{"slog.LevelInfo", "slog.LevelDebug"}, types.ExprString(call.Args[1])) {
			return call.Args[2]
		}
	}
	return nil
}

// statusText returns the text of a call that adds a problem to the status, or nil. What is always a notice needs no alert,
// because it leaves the cluster healthy.
func statusText(call *ast.CallExpr) ast.Expr {
	method, isMethod := call.Fun.(*ast.SelectorExpr)
	if !isMethod || len(call.Args) < 3 || types.ExprString(call.Args[0]) == "status.Notice" {
		return nil
	}
	if slices.Contains([]string{"add", "at", "atLinks", "differing"}, method.Sel.Name) {
		return call.Args[1]
	}
	return nil
}

func argument(call *ast.CallExpr, index int) ast.Expr {
	if index >= len(call.Args) {
		return nil
	}
	return call.Args[index]
}

// keyOf returns the first words of a message. If the source does not have them, it names the function and the expression.
func keyOf(message ast.Expr, function string) string {
	var words []string
	ast.Inspect(message, func(node ast.Node) bool {
		literal, isLiteral := node.(*ast.BasicLit)
		if isLiteral && literal.Kind == token.STRING {
			text, _ := strconv.Unquote(literal.Value)
			words = append(words, strings.Fields(text)...)
		}
		return true
	})
	if !strings.ContainsAny(strings.Join(words, ""), "aeiou") {
		return "(" + types.ExprString(message) + " in " + function + ")"
	}
	return strings.Join(words[:min(len(words), keyWords)], " ")
}

func TestNewProblemsAreFound(t *testing.T) {
	const source = `package watch

const Loud Mistake = "loud"

func (f *findings) ofWeather() {
	f.add(status.Warning, fmt.Sprintf("It rains on %s", node), "Wait.")
	f.at(noticeIf(brief), text, "Wait.", isWet)
	f.add(status.Notice, "It is cloudy", "")
	f.log.Warn("the roof leaks", "error", err.Error())
	f.log.ErrorContext(ctx, "the roof " + "is gone")
	f.log.Log(ctx, slog.LevelWarn, "it is windy")
	f.log.Info("the sun shines")
	http.Error(w, "no umbrella", 500)
}`
	want := []string{
		"status: mistake loud", "status: It rains on %s", "status: (text in internal/observe/watch/ofWeather)",
		"log: the roof leaks", "log: the roof is gone", "log: it is windy",
	}
	got := problemsInFile(t, statusPackage+"/weather.go", source)
	if !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}
