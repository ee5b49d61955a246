export interface PushOptions {
    readonly enabled?: boolean;
    readonly sandbox?: boolean;
    readonly hidePreview?: boolean;
    readonly dataOnly?: boolean;
    readonly topic?: string;
}
export interface PushState {
    readonly registered: boolean;
    readonly error?: Error;
}
export declare function usePush(options?: PushOptions): PushState;
