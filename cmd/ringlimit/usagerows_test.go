package main

import "testing"

func TestNamesStayTextInSpreadsheets(t *testing.T) {
	for _, name := range []string{"", "alice", "cust_42", "~Zm9v", "émile", "ip:192.0.2.1", "marketing", "a=b", "a;b"} {
		if got := asText(name); got != name {
			t.Errorf("%q becomes %q", name, got)
		}
	}
	for _, name := range []string{"=1+1", "+1", "-1", "@SUM(A1)", " =1", "＝1", "007", "1e5", "12345678901234567890", "3/4", "TRUE", "MARCH1", "Dec-1", "#N/A", "'quoted"} {
		if got := asText(name); got != "'"+name {
			t.Errorf("%q becomes %q", name, got)
		}
	}
	if got := asText("a;=1+1\n@b"); got != "a;'=1+1\n'@b" {
		t.Errorf("inner formulas become %q", got)
	}
}
