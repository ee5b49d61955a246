export declare function useBadge(): number;
