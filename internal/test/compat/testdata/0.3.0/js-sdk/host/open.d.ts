import type { Host, HostClient, HostOptions } from "./host.js";
type Place = Pick<HostOptions, "directory" | "markerDirectory" | "installation">;
export declare function openClient(host: Host, options: HostOptions): Promise<HostClient>;
export declare function eraseClient(host: Host, place: Place): Promise<void>;
export declare function repairClient(host: Host, place: Place): Promise<string[]>;
export {};
