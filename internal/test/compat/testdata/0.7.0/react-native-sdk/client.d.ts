import { type Host, type HostClient, type HostOptions } from "@parleychat/client/host";
export interface ClientOptions extends Omit<HostOptions, "directory" | "markerDirectory"> {
    account?: string | undefined;
    mls?: Host["mls"];
    pauseInBackground?: boolean;
}
export declare function openClient({ account, mls, pauseInBackground, ...options }: ClientOptions): Promise<HostClient>;
export declare function eraseClient(account?: string): Promise<void>;
export declare function repairClient(account?: string, { installation }?: Pick<ClientOptions, "installation">): Promise<string[]>;
