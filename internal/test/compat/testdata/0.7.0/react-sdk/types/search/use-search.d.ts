import type { Failure, SearchHit, SearchOptions, SearchResult } from "@parleychat/client";
export interface UseSearchOptions extends Pick<SearchOptions, "sender" | "kinds" | "since" | "until"> {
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
export declare function useSearch(text: string, options?: UseSearchOptions): SearchState;
