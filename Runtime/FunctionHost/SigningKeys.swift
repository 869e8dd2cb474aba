// The keys in a webhook's secret, in a form that can be compared between tenants.
//
// Two tenants can store one key in different texts: as PEM and as bare base64, or as one line of a
// list. Comparing keys finds them without verifying a signature for every tenant.

extension CallerProof {
    /// The keys, or for Amazon SNS the topics, that a value of this proof's secret contains.
    package func keys(in value: [UInt8]) -> Set<[UInt8]> {
        switch self {
        case .basic, .header, .function: return []
        case .mailgun, .hmac: return [value]
        case .sendgrid, .postal:
            let lines: [ArraySlice<UInt8>] = value.split { $0 == 0x0a || $0 == 0x0d }
            let base64: [UInt8] = lines.filter { $0.first != UInt8(ascii: "-") }.flatMap { $0 }
            return [base64.filter { $0 > 0x20 }]
        case .svix, .mandrill, .sns:
            let prefix: [UInt8] = Array("whsec_".utf8)
            let words: [ArraySlice<UInt8>] = value.split { $0 <= 0x20 }
            let keys: [[UInt8]] = words.map { (word: ArraySlice<UInt8>) -> [UInt8] in
                Array(word.starts(with: prefix) ? word.dropFirst(prefix.count) : word)
            }
            return Set(keys)
        }
    }
}
