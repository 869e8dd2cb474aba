// The call with which `quell tenant export` hashes a list.

import Wire

extension QuellClient {
    /// The hash of each address in a tenant, or nil for an invalid one; needs an admin key.
    package func people(_ addresses: [String], tenant: String) throws(ClientError) -> [String?] {
        let request: Request = Request(post: "/v1/people?tenant=" + Request.escaped(tenant)) {
            $0.strings("addresses", addresses[...])
        }
        guard let people = try ask(request)["people"]?.array, people.count == addresses.count
        else { throw unexpected("person for each address") }
        return people.map(\.string)
    }
}
