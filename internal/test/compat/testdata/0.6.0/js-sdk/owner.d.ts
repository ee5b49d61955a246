export interface Owner {
    readonly user: string;
    readonly tenant: number;
}
export declare function ownerOf(token: string, claim?: string): Owner;
export declare function storeName(host: string, { user, tenant }: Owner): string;
