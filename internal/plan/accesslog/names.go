package accesslog

import (
	"slices"
	"strings"
	"unicode"
)

// The names in this file are matched without regard to case and punctuation. For example, client_ip
// also stands for ClientIP, "Client IP" and the nested JSON field client.ip.

// startNames are the timestamps that mark the start of a request. Other timestamps mark its end.
const startNames = "start_time start_utc start_local request_creation_time received edge_start_timestamp accept_date"

// shipperTimestamp is the field that log shippers add. As an exception, its punctuation matters:
// it ranks below a field named timestamp.
const shipperTimestamp = "@timestamp"

// usualNames lists the field names for each role, best first.
var usualNames = [roleAttributes]string{
	roleTime: startNames + " msec ts time_iso8601 time_local timestamp_ms timestamp time datetime timestamp_utc time_utc" +
		" time_micros time_generated time_generated_utc event_time request_time @timestamp started_at date edge_end_timestamp",
	roleDate:        "date date_local",
	roleKongStart:   "started_at",
	roleShipperTime: shipperTimestamp,
	roleEnd:         "edge_end_timestamp time",
	roleDuration: "request_time duration_ns duration_us duration_ms duration_s duration_seconds latencies_request http_request_latency" +
		" request_time_ms response_time_ms latency_ms elapsed_ms time_taken_ms time_taken_micros time_taken duration latency response_time elapsed",
	roleRequestPhase:  "request_processing_time",
	roleTargetPhase:   "target_processing_time backend_processing_time",
	roleResponsePhase: "response_processing_time",
	roleAddress: "request_client_ip request_remote_ip request_remote_addr remote_addr client_host client_addr client_ip remote_ip" +
		" http_request_remote_ip c_ip downstream_remote_address downstream_remote_address_without_port x_forwarded_for" +
		" http_x_forwarded_for remote_address client_address client_ip_address source_ip src_ip request_ip ip_address ip client" +
		" req_remote_address proxy_protocol_addr downstream_direct_remote_address proxy_add_x_forwarded_for http_x_real_ip http_cf_connecting_ip",
	roleRequest: "request request_line http_request",
	roleMethod:  "request_method method http_method cs_method client_request_method http_request_request_method http_request_method req_method request_verb verb",
	rolePath: "request_uri request_path x_envoy_origin_path http_x_envoy_original_path client_request_uri client_request_path" +
		" http_request_request_url cs_uri_stem cs_uri path http_path uri url request_url url_original url_path uri_path http_url req_url req_path document_uri",
	roleQuery: "cs_uri_query query_string args query url_query",
	roleStatus: "status downstream_status response_code status_code sc_status edge_response_status http_request_status response_status" +
		" res_status_code elb_status_code http_status http_status_code http_response_status_code",
	roleMessage: "log message text_payload json_payload line raw result_raw content body",
}

// headerPrefixes are what servers put before the name of a header.
const headerPrefixes = "http request_headers request sent_http upstream_http resp_headers response_headers downstream origin cs sc" +
	" req_headers headers http_request_headers"

// forwardedNames returns the compact names of the fields that may have the address of a client behind
// a proxy, best first.
func forwardedNames(userNamedAddress bool) []string {
	names := slices.Concat(
		spellings("CF-Connecting-IP"),
		spellings("X-Forwarded-For"),
		compactList("proxy_add_x_forwarded_for forwarded_for xff http_forwarded"),
		spellings("True-Client-IP"),
		spellings("Fastly-Client-IP"),
		spellings("X-Real-IP"),
		compactList("real_ip capture1 capture2 capture3 capture4"),
		spellings("Forwarded"), // last, because a field with this name may only be a flag
	)
	if !userNamedAddress { // otherwise client_ip may be the proxy that the user wants to avoid
		names = append(names, compact("client_ip"))
	}
	return names
}

// A server is the program that wrote a JSON, CSV or W3C log. It determines the unit of a duration.
type server string

const (
	caddy      server = "Caddy"
	cloudflare server = "Cloudflare"
	cloudFront server = "CloudFront"
	envoy      server = "Envoy"
	google     server = "Google Cloud"
	iis        server = "IIS"
	kong       server = "Kong"
	nginx      server = "nginx"
	traefik    server = "Traefik"
)

// signatures lists the field names that give a server away.
var signatures = map[server]string{
	caddy:      "request_client_ip request_remote_ip request_remote_addr",
	cloudflare: "edge_start_timestamp edge_end_timestamp",
	cloudFront: "x_edge_location x_edge_request_id x_edge_result_type",
	envoy:      "response_flags downstream_remote_address upstream_cluster upstream_service_time",
	google:     "http_request_request_url",
	iis:        "sc_win32_status sc_substatus s_sitename",
	kong:       "latencies_kong latencies_request",
	nginx:      "time_iso8601 time_local msec body_bytes_sent",
	traefik:    "start_utc start_local downstream_status",
}

// normal returns a name in lower case, with underscores instead of punctuation.
func normal(name string) string {
	return strings.Trim(strings.Map(func(c rune) rune {
		if unicode.IsLetter(c) || unicode.IsDigit(c) {
			return unicode.ToLower(c)
		}
		return '_'
	}, name), "_")
}

// compact returns the form in which names are compared.
func compact(name string) string { return strings.ReplaceAll(normal(name), "_", "") }

// compactList splits one of the lists above into compact names.
func compactList(list string) []string { return strings.Fields(strings.ReplaceAll(list, "_", "")) }

// listed reports whether a word is in a space-separated list.
func listed(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

// spellings returns the compact names that servers may use for a field that the user has named.
func spellings(field string) []string {
	header := compact(strings.TrimPrefix(normal(field), "http_"))
	if header == "" {
		return nil
	}
	all := []string{compact(field), header}
	for _, prefix := range compactList(headerPrefixes) {
		all = append(all, prefix+header)
	}
	return all
}
