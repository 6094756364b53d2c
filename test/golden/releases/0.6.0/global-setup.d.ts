export { setup }
declare function setup(): Promise<void>;
