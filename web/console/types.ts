// The parts of the admin API's responses that the console reads. See docs/openapi.json.

export interface Content {
  seq: number;
  /** Empty if the user was erased. */
  from: string;
  kind: "text" | "image" | "video" | "audio" | "document" | "ciphertext" | "system";
  text?: string;
  /** Base64. */
  data?: string;
  card?: { type: string };
}

export interface Message extends Content {
  at: string;
  imported?: string;
  edited?: string;
  deleted?: boolean;
  notice?: boolean;
  media?: string[];
  event?: { type: string; users?: string[]; title?: string; by_operator?: boolean };
}

export interface Messages {
  from: number;
  to: number;
  last: number;
  messages: Message[];
}

export interface Report {
  seq: number;
  at: string;
  by: string;
  conversation: string;
  messages: number[];
  reason?: string;
  copies?: (Content & { quoted?: boolean })[];
  closed?: boolean;
}

export interface Reports {
  reports: Report[];
  open: number;
}

export interface Profile {
  user: string;
  name?: string;
  picture?: string;
}

export type Scope = "read" | "messages" | "conversations" | "users" | "audit";

export interface ListedUser {
  user: string;
  name?: string;
  created: string;
  suspended?: boolean;
  service?: boolean;
}

export interface Device {
  id: string;
  name?: string;
  platform?: string;
  created: string;
  seen: string;
  push?: string;
}

export interface User {
  user: string;
  name?: string;
  seen?: string;
  suspended?: boolean;
  service?: boolean;
  metadata?: object;
  devices: Device[];
}

export interface Member {
  user: string;
  name?: string;
  role: string;
  service?: boolean;
  silenced_until?: string;
}

export interface Controls {
  frozen?: boolean;
  frozen_by_backend?: boolean;
  /** Seconds. */
  slow_mode?: number;
  permissions?: Record<string, string>;
  locked?: boolean;
}

export interface Conversation {
  id: string;
  kind: "direct" | "group" | "channel";
  title?: string;
  description?: string;
  last: number;
  active?: string;
  members: Member[];
  followers?: number;
  metadata?: object;
  external_id?: string;
  encrypted?: boolean;
  backend_owned?: boolean;
  controls?: Controls;
}

export interface AuditRecord {
  at: string;
  key_id?: string;
  key_name?: string;
  /** In place of a key. Empty if the user was erased. */
  moderator?: string;
  address?: string;
  operation: string;
  conversation?: string;
  users?: string[];
  /** Another target, such as "report 3". */
  item?: string;
  /** The HTTP status. Absent if no outcome was recorded. */
  status?: number;
}

export interface Consumer {
  name: string;
  lag_seconds: number;
  backlog_bytes: number;
  published: number;
  failures: number;
  gaps: number;
  suspended: boolean;
  error?: string;
}

export interface Shard {
  id: number;
  partitions: number;
  leader?: string;
  term: number;
  problem?: string;
  degraded?: string;
  replicas: { address: string; role: string; reachable: boolean; stuck?: boolean; lag: number }[];
}

export interface Cluster {
  standalone: boolean;
  release: string;
  nodes: { address: string; reachable: boolean; release?: string; region?: string; zone?: string }[];
  shards: Shard[];
}

export type Counter = "writes" | "requests" | "overloaded";

export interface Stats {
  at: string;
  connections: number;
  shards: ({ id: number; since: string } & Record<Counter, number>)[];
  incomplete?: boolean;
}
