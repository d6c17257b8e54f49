// The type declarations of aws4fetch need these global types, which Node's declarations lack.

type HeadersInit = NonNullable<ConstructorParameters<typeof Headers>[0]>;
type BodyInit = NonNullable<RequestInit['body']>;
