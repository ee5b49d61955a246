export interface PushOptions {
    readonly enabled?: boolean;
    readonly sandbox?: boolean;
    readonly hidePreview?: boolean;
    readonly dataOnly?: boolean;
}
export interface PushState {
    readonly registered: boolean;
    readonly error?: Error;
}
export declare function usePush({ enabled, sandbox, hidePreview, dataOnly }?: PushOptions): PushState;
