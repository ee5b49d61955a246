import type { Failure, SearchHit, SearchResult } from "@parleychat/client";
export interface UseSearchOptions {
    readonly conversation?: string | undefined;
    readonly deviceOnly?: boolean;
    readonly archive?: boolean;
}
export interface SearchState {
    readonly hits: readonly SearchHit[];
    readonly loading: boolean;
    readonly skipped?: SearchResult["skipped"];
    readonly error?: Failure;
    readonly loadMore?: () => void;
}
export declare function useSearch(text: string, { conversation: reference, deviceOnly, archive }?: UseSearchOptions): SearchState;
