#if TLS
    import AviarySockets
    import AviaryTLS
    import NIOCore
    import NIOPosix

    extension Transport {
        /// A transport that uses TLS over TCP. Unix sockets do not use TLS.
        ///
        /// - Throws: `.invalidArgument` if a file cannot be used.
        package static func tls(_ tls: ClientTLS) throws(ClientError) -> Transport {
            var settings = TLSSettings()
            settings.keyStore = tls.identity?.store
            settings.trustStore = tls.authorities?.store
            let context: TLSContext
            do throws(TLSFileError) {
                context = try TLSContext(settings, as: [.client])
            } catch {
                throw ClientError(.invalidArgument, operation: "tls", detail: error.description)
            }
            var transport = Transport.tcp
            transport.secure = { channel, host, limit in
                let refreshed = NIOThreadPool.singleton.runIfActive(eventLoop: channel.eventLoop) {
                    // If reloading fails, keep using the current certificates.
                    _ = try? context.refresh()
                }
                return refreshed.flatMap {
                    context.secure(channel, to: host, checksHost: tls.checksHost, within: limit)
                }
            }
            return transport
        }
    }

    extension TLSContext {
        fileprivate func secure(
            _ channel: any Channel, to host: Host, checksHost: Bool, within limit: TimeAmount
        ) -> EventLoopFuture<Void> {
            let secured = channel.eventLoop.makePromise(of: Void.self)
            let expectation = TLSExpectation(
                roles: [.server], names: checksHost ? [host.name] : nil)
            do {
                try connect(channel, to: host.name, expecting: expectation, within: limit) {
                    result in
                    secured.completeWith(result.map { _ in }.mapError { $0 })
                }
            } catch {
                channel.close(promise: nil)
                secured.fail(error)
            }
            return secured.futureResult
        }
    }

    extension ConnectionFailure {
        /// Converts a TLS error. Returns nil for any other error.
        init?(ofTLS error: any Error) {
            guard let failure = error as? TLSFailure ?? TLSFailure(explaining: error) else {
                return nil
            }
            self = .insecure(failure.description, isLogin: failure.cause == .ownCertificate)
        }
    }
#endif
