export type QueryParameters = Record<string, "filter" | "filters" | "boolean" | "time" | "other">;
export declare function queryString(id: string, query: object | undefined, parameters?: QueryParameters): string;
