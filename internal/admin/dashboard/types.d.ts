// The parts of the admin API that the page uses. Package status and api/openapi.yaml describe the fields.
// Only tsc reads this file.

export type Severity = "good" | "notice" | "warning" | "critical";

export interface Subject {
  kind: "key" | "account" | "address" | "descriptor" | "attribute";
  name?: string;
}

export interface User {
  name?: string;
  role: "read" | "support" | "full";
  signed_in: boolean;
  full_token?: boolean;
  session?: string;
  support_session?: string;
}

export interface Problem {
  severity: Severity;
  text: string;
  advice: string;
  nodes?: string[];
}

export interface Counts {
  allowed: number;
  denied: number;
  shadow_denied: number;
  fallback: number;
  leased?: number;
}

export interface ClusterNode {
  id: string;
  state: string;
  version: string;
  zone?: string;
  partitions: number;
  silent?: string;
  started: string;
  waiting?: string;
  fenced: boolean;
  counters: number;
  bytes: number;
  max_bytes: number;
  leases: number;
  holds: number;
  held: number;
  latest: Counts;
  network?: {withdrawn?: boolean; wait_seconds?: number; waits_for?: string[]; relayed?: string[]; unreachable?: string[]};
}

export interface ListedClient {
  client: string;
  subject?: Subject;
  rule: string;
  shadow?: boolean;
  count: number;
  since: string;
  last: string;
  limit: number;
  remaining: number;
  reason?: string;
}

export interface Rule extends Counts {
  rule: string;
  limit: string;
  clients?: string;
  refused_clients: number;
  near_clients: number;
  shadow_clients: number;
  shadow_limit?: string;
  raise?: RaiseForEveryone;
}

export interface RaiseForEveryone {
  entry: string;
  limit: number;
  burst?: number;
}

export interface Change {
  time: string;
  node: string;
  version?: number;
  by?: string;
  sentence: string;
  lines: string[];
  subjects?: Subject[];
}

export interface Region {
  name: string;
  borrowing: number;
  links: {region: string; up: boolean; round_trip_ms?: number; problem?: string}[];
  waits_for?: string[];
}

export interface Status {
  cluster: string;
  kind: "fixed" | "elastic";
  node: string;
  time: string;
  problems: Problem[];
  nodes: ClusterNode[];
  traffic: Counts[];
  refused: ListedClient[];
  near: ListedClient[];
  rules: Rule[];
  refused_truncated?: boolean;
  near_truncated?: boolean;
  estimated: boolean;
  missing: string[];
  region?: Region;
  departures: {time: string; node: string; lost: boolean}[];
  history: Change[];
  resets?: Change[];
}

export interface Limit {
  rule: string;
  name: string;
  terms?: string;
  subject?: Subject;
  by?: Record<string, string>;
  tier?: string;
  own?: boolean;
  route_pattern?: string;
  shadow?: boolean;
  shared?: boolean;
  of_account?: boolean;
  state: "open" | "used_up" | "in_use" | "blocked" | "unavailable" | "inactive";
  limit: number;
  rate?: number;
  used: number;
  over?: number;
  remaining: number;
  in_use?: number;
  region_share?: number;
  reset_at?: string;
  origin?: "rules" | "code" | "envoy";
  can_reset?: boolean;
  reset?: Reset;
  can_raise?: boolean;
  raise?: RaiseTarget;
}

export interface Reset {
  subject: Required<Subject>;
  rule?: string;
  tier?: string;
  by?: Record<string, string>;
}

export interface RaiseTarget {
  subject: Required<Subject>;
  entry: string;
}

/** What bans and raises have in common. */
export interface Entry {
  entry: string;
  subject?: Subject;
  etag?: string;
  ip?: string;
  client?: string;
  account?: string;
  route?: string;
  until?: string;
  reason?: string;
}

export interface Ban extends Entry {
  source?: "manual" | "list" | "rule_file";
}

export interface Raise extends Entry {
  everyone?: boolean;
  rule: string;
  limit: number;
  burst?: number;
  until: string;
  author?: string;
}

/** Returns a button that starts an action, if the user may take that action. */
export type Offer = (label: string, action: Action) => Content;

export interface BanList {
  bans: Ban[];
  total: number;
  published: number;
}

export interface RaiseList {
  raises: Raise[];
  total: number;
}

export interface Override {
  of: Subject;
  rule: string;
  text: string;
  until?: string;
  etag?: string;
}

export interface Customer {
  time: string;
  subject: Required<Subject>;
  also?: Subject[];
  entry?: string;
  hidden_name?: string;
  shown_as: string;
  aliases?: string[];
  tier: string;
  plan_unknown?: boolean;
  billing_day?: number;
  account?: string;
  account_tier?: string;
  account_billing_day?: number;
  keys?: Subject[];
  key_count?: number;
  exempt?: boolean;
  incomplete?: boolean;
  state: "allowed" | "denied" | "partly_denied" | "unknown";
  state_text?: string;
  can_ban?: boolean;
  ban_entry?: string;
  ban_refusal?: string;
  can_reset?: boolean;
  reasons?: {kind: string; text: string}[];
  limits: Limit[];
  omitted: {name: string; needs: string}[];
  overrides?: Override[];
  raises?: Raise[];
  blocks: Ban[];
  denials?: ListedClient[];
  denials_incomplete?: boolean;
  changes?: Change[];
}

/** What a change will do. */
export interface Preview {
  effects: string[];
  warnings: string[];
  possible?: boolean;
}

export interface Field {
  name: string;
  label: string;
  type: "number" | "datetime-local" | "text";
  value?: string;
  required?: boolean;
}

/** A change that the user can preview and then make. Its functions get the values of the fields, by name. */
export interface Action {
  needsFullToken?: boolean;
  title: string;
  confirm: string;
  done: string;
  dangerous?: boolean;
  fields?: Field[];
  preview: (values: Record<string, string>) => Promise<Preview>;
  /** Makes the change, and returns the warnings about its result. */
  apply: (values: Record<string, string>) => Promise<string[]>;
}

export type Content = Node | string | number | boolean | undefined | Content[];

/** A column's title, its classes, and a function that returns the content of a row's cell. */
export type Column<Row> = [string, string, (row: Row) => Content];
