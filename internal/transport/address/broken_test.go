package address

import "testing"

func TestLooksBroken(t *testing.T) {
	broken := []string{
		"203.0.113.256", "203.0.113", "203.0.113.", "203.0..7", "203.0.113.7.1", "203.0.113.007", "203.0.113.1000",
		"203.0.113.*", "203.0.113.X", "203.0.113.7,", "203.0.113.256:80", " IP:203.0.113.256 ",
		"10.0.0.0/33", "10.0.0.0/", "10.0.0/8", "10.0.0.0/255.0.0.0", "10.0.0.1-10.0.0.9", "10.0.0.1-9",
		"2001:db8:::1", "2001:db8::1::2", "2001:db8::g", "2001:DB8::12345", "2001:db8:0:1", "2001:db8::/129",
		"fd00:1:2:3:4:5:6", "fd00:1:2/48", "[2001:db8::1", "[2001:db8:::1]:80", "::ffff:203.0.113.256",
	}
	for _, text := range broken {
		if !LooksBroken(text) {
			t.Errorf("%q does not look broken", text)
		}
	}

	fine := []string{
		"203.0.113.7", "203.0.113.7:80", "ip:203.0.113.7", "10.0.0.0/8", "2001:db8::1", "[::1]:80", "ip:2001:db8::/64",
		"", "alice", "12345", "3.14", "...", "v1.2.3", "2026.12.28", "555.123.4567", "api.example.com", "ann@example.com",
		"user:42", "org:1:user:2", "1:2:3", "12:30:45", "2026:12:28", "2026:100:alice", "app::user", "42::alice",
		"00:1a:2b:3c:4d:5e", "00:1a:2b:ff:fe:3c:4d:5e:6f", "123e4567-e89b-12d3-a456-426614174000", "12/34",
		"10.0.0.1/login", "10.0.0.1:alice", "10.0.0.1-alice", "login:10.0.0.1", "ip:unknown", "sha256:0123456789abcdef",
	}
	for _, text := range fine {
		if LooksBroken(text) {
			t.Errorf("%q looks broken", text)
		}
	}
}

// A valid address or network never looks broken.
func FuzzLooksBroken(f *testing.F) {
	for _, text := range []string{"192.0.2.1", "192.0.2.256/8", "[::1]:80", "2001:db8:::1", "::", "-", "fe80::1%a-1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, valid := ParsePrefix(text)
		if LooksBroken(text) && valid {
			t.Errorf("%q is valid, but looks broken", text)
		}
	})
}
