package accesslog

import "strings"

// Pieces of the built-in formats.
const (
	afterAddress = ` $ident $remote_user [$time_local] "$request" $status $body_bytes_sent`
	common       = `$remote_addr` + afterAddress
	agent        = ` "$http_referer" "$http_user_agent"`
	forwarded    = ` "$http_x_forwarded_for"`
	ingressEnd   = agent + ` $request_length $request_time [$proxy_upstream_name]`

	envoyStart = `[$start_time] "$method $path $protocol" $status $response_flags`
	envoyEnd   = ` $bytes_received $bytes_sent $duration_ms $upstream_service_time` + forwarded +
		` "$http_user_agent" "$http_x_request_id" "$authority" "$upstream_host"`
	istioEnd = envoyEnd + ` $cluster $upstream_local $downstream_local $remote_addr`

	aws = ` $elb $remote_addr:$remote_port $target $request_processing_time $target_processing_time $response_processing_time` +
		` $status $target_status $received_bytes $sent_bytes "$request" "$http_user_agent" $ssl_cipher $ssl_protocol`

	haproxyHTTP = `%ci:%cp [%tr] %ft %b/%s %TR/%Tw/%Tc/%Tr/%Ta %ST %B %CC %CS %tsc %ac/%fc/%bc/%sc/%rc %sq/%bq %hr %hs %{+Q}r`

	// The default fields of CloudFront and IIS, for logs that have lost their #Fields line.
	cloudFrontFields = `$date $time $x_edge_location $sc_bytes $c_ip $cs_method $cs_host $cs_uri_stem $sc_status $cs_referer` +
		` $cs_user_agent $cs_uri_query $cs_cookie $x_edge_result_type $x_edge_request_id $x_host_header $cs_protocol $cs_bytes` +
		` $time_taken $x_forwarded_for $more`
	iisFields = `$date $time $s_ip $cs_method $cs_uri_stem $cs_uri_query $s_port $cs_username $c_ip $cs_user_agent $cs_referer` +
		` $sc_status $sc_substatus $sc_win32_status $time_taken`
)

// Names of the formats that are not in builtinFormats.
const (
	customFormat = "the pattern"
	jsonFormat   = "JSON"
	csvFormat    = "CSV"
	w3cFormat    = "W3C"
)

// A textFormat is a pattern that has not been compiled yet.
type textFormat struct {
	name, pattern string
	exact         bool // a line must not have more fields than the pattern
}

// builtinFormats lists the text formats that are detected. A line may have more fields at its end,
// so longer formats come first.
func builtinFormats() []textFormat {
	return []textFormat{
		{name: "Traefik", pattern: strings.Replace(common, "time_local", "received", 1) + agent + ` $requests "$router" "$server" ${duration_ms}ms`},
		{name: "ingress-nginx", pattern: common + ingressEnd},
		{name: "nginx main", pattern: common + agent + forwarded},
		{name: "combined", pattern: common + agent},
		{name: "common", pattern: common},
		{name: "ingress-nginx", pattern: `$remote_addr - [$proxy_add_x_forwarded_for]` + afterAddress + ingressEnd},
		{name: "vhost_combined", pattern: `$host ` + common + agent + forwarded},
		{name: "vhost_combined", pattern: `$host ` + common + agent},
		{name: "vhost_common", pattern: `$host ` + common},
		{name: "Istio", pattern: envoyStart + ` $details $termination "$failure"` + istioEnd},
		{name: "Istio", pattern: envoyStart + ` $details` + istioEnd},
		{name: "Envoy", pattern: envoyStart + envoyEnd},
		{name: "Envoy", pattern: envoyStart + ` $details` + envoyEnd},
		{name: "AWS ALB", pattern: `$type $time` + aws + ` $target_group "$trace_id" "$domain" "$certificate" $priority $request_creation_time`},
		{name: "AWS ALB", pattern: `$type $time` + aws},
		{name: "AWS ELB", pattern: `$received` + aws},
		{name: "HAProxy", pattern: haproxyHTTP},
		{name: "CloudFront", pattern: strings.ReplaceAll(cloudFrontFields, " ", "\t")},
		{name: "IIS", pattern: iisFields, exact: true},
	}
}

// textFormats returns the formats to try for the user's pattern, which may be empty or the name of a format.
func textFormats(pattern string) (formats []textFormat) {
	all := pattern == "" || listed(compact(pattern), "auto json csv w3c nginx apache caddy kong cloudflare")
	for _, f := range builtinFormats() {
		_, lastWord, _ := strings.Cut(f.name, " ")
		if all || compact(pattern) == compact(f.name) || strings.EqualFold(pattern, lastWord) {
			formats = append(formats, f)
		}
	}
	if formats != nil {
		return formats
	}
	for _, reading := range readingsOf(pattern) {
		formats = append(formats, textFormat{name: customFormat, pattern: reading})
	}
	return formats
}
