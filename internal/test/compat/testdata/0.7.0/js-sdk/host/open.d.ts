import type { Host, HostClient, HostOptions } from "./host.js";
interface Place extends Pick<HostOptions, "directory" | "markerDirectory" | "installation"> {
    cacheDirectory?: string;
}
export declare function openClient(host: Host, options: HostOptions & Place): Promise<HostClient>;
export declare function eraseClient(host: Host, place: Place): Promise<void>;
export declare function repairClient(host: Host, place: Place): Promise<string[]>;
export {};
