package history

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/status"
)

// itemAt returns the item of the given second, which is also its version unless it is a reset.
func itemAt(second int, author string, kind Kind) Item {
	item := Item{Change: status.Change{Time: time.Unix(int64(second), 0).UTC(), Node: "a"}, Kind: kind, Action: "did something"}
	if kind != Reset {
		item.Version = uint64(second)
	}
	if author != "" {
		item.By = fmt.Sprintf("%s at 10.0.0.7:%d", author, second)
	}
	return item
}

func TestScriptsDoNotPushPeopleOut(t *testing.T) {
	log := NewLog(false)
	second := 0
	add := func(author string, kind Kind) {
		second++
		log.Add(itemAt(second, author, kind))
	}
	for range reservedPerQuota {
		add("ann", Ban)
		add("ann", Reset)
		add("bob", Edit)
	}
	for range MaxItems {
		add("fail2ban", Ban)
		add("", Ban) // made on another node, which has not told the author yet
		add("login", Reset)
		add("billing", Edit)
		add("", Expiry)
	}
	counts := map[string]int{}
	for _, item := range log.Items() {
		counts[item.author()]++
	}
	if counts["ann"] != 2*reservedPerQuota || counts["bob"] != reservedPerQuota || len(log.Items()) != MaxItems {
		t.Errorf("the history has %v", counts)
	}
}

func TestScriptDoesNotPushOutAnotherHostWithTheSameToken(t *testing.T) {
	log := NewLog(false)
	for second := 1; second <= 2*MaxItems; second++ {
		item := itemAt(second, "", Ban)
		item.By = fmt.Sprintf("admin token from 10.0.0.9:%d", second)
		if second <= reservedPerHost {
			item.By = fmt.Sprintf("admin token from [2001:db8::7]:%d", second)
		}
		log.Add(item)
	}
	items := log.Items()
	counts := map[string]int{}
	for _, item := range items {
		counts[item.host()]++
	}
	if counts["[2001:db8::7]"] != reservedPerHost || len(items) != MaxPerQuota || items[0].Version != 2*MaxItems {
		t.Errorf("the history has %v, and the latest version is %d", counts, items[0].Version)
	}
}

func TestLawMergeDoesNotDependOnOrderOrRepetition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all, a, b []Item
		for second := range rapid.IntRange(0, 30).Draw(t, "items") {
			made := itemAt(second+1, rapid.SampledFrom([]string{"ann", "bob"}).Draw(t, "author"), rapid.SampledFrom([]Kind{Edit, Ban, Reset}).Draw(t, "kind"))
			all = append(all, made)
			if rapid.Bool().Draw(t, "made by the other node") {
				a, b = b, a
			}
			a = append(a, made)
			if !made.IsReset() {
				received := made
				received.By = ""
				received.Time = made.Time.Add(time.Duration(rapid.IntRange(-5, 5).Draw(t, "clock skew")) * time.Second)
				b = append(b, received)
			}
		}
		slices.Reverse(all)
		for _, merged := range [][]Item{Merge(a, b), Merge(b, a), Merge(Merge(b), Merge(a, b), a)} {
			if len(merged)+len(all) > 0 && !reflect.DeepEqual(merged, all) {
				t.Fatalf("got %+v, want %+v", merged, all)
			}
		}
	})
}

func TestChangeThatVersion050HasMadeGetsItsAuthorAndSentence(t *testing.T) {
	made := itemAt(9, "sam", Edit)
	made.Action = ""
	received := itemAt(9, "", Ban)
	for _, merged := range [][]Item{Merge([]Item{made, received}), Merge([]Item{received, made}, []Item{made})} {
		if len(merged) != 1 || merged[0].Shown().Sentence != "sam did something" || merged[0].Kind != Ban {
			t.Errorf("got %+v", merged)
		}
	}
}

// restart loads the history in dir, adds an item, saves the history, and returns it.
func restart(dir string, hashed bool, item Item) []Item {
	log := NewLog(hashed)
	keeper := NewKeeper(KeeperConfig{Log: log, Dir: dir, Logger: slog.New(slog.DiscardHandler)})
	keeper.Load()
	log.Add(item)
	keeper.save()
	return log.Items()
}

func TestFileLosesPlainKeysOnceNamesAreHashed(t *testing.T) {
	dir := t.TempDir()
	plain := itemAt(1, "ann", Ban)
	plain.Action = "banned the key sk_live_1"
	restart(dir, false, plain)
	if items := restart(dir, true, itemAt(2, "ann", Ban)); len(items) != 2 {
		t.Errorf("after a restart, the history is %+v", items)
	}
	paths, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, path := range paths {
		if content, err := os.ReadFile(path); err != nil || strings.Contains(string(content), "sk_live_1") {
			t.Errorf("%s has %s (%v)", path, content, err)
		}
	}
	if items := restart(dir, true, itemAt(3, "ann", Ban)); len(items) != 2 {
		t.Errorf("after another restart, the history is %+v", items)
	}
}

func TestDamagedFileFallsBackToItsPreviousVersion(t *testing.T) {
	dir := t.TempDir()
	restart(dir, false, itemAt(1, "ann", Ban))
	restart(dir, false, itemAt(2, "bob", Ban))
	path := filepath.Join(dir, "history")
	content, err := os.ReadFile(path)
	if err != nil || !strings.HasPrefix(string(content), "ringlimit-history/1 ") {
		t.Fatalf("the file has %s (%v)", content, err)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(string(content), "bob", "eve", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	want := []Item{itemAt(3, "ann", Ban), itemAt(1, "ann", Ban)}
	if items := restart(dir, false, want[0]); !reflect.DeepEqual(items, want) {
		t.Errorf("the history is %+v", items)
	}
}

func TestDamagedFileIsReplaced(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "history"), []byte("ringlimit-history/1 "), 0o600); err != nil {
		t.Fatal(err)
	}
	restart(dir, false, itemAt(1, "ann", Ban))
	if items := restart(dir, false, itemAt(2, "ann", Ban)); len(items) != 2 {
		t.Errorf("the history is %+v", items)
	}
}
